# Writes OUTPUT, which defines PageFile (page_files.h) with the text of each of FILES.
set(code "#include \"server/console/page_files.h\"\n")
string(APPEND code "std::string_view jangada::server::console::PageFile(std::string_view name) {\n")
foreach(path IN LISTS FILES)
  cmake_path(GET path FILENAME name)
  file(READ "${path}" text)
  string(APPEND code "if (name == \"${name}\") return R\"embedded(${text})embedded\";\n")
endforeach()
file(WRITE "${OUTPUT}" "${code}return {};\n}\n")

# The unity build: the small files of a target instantiate the same templates, so they are compiled together, in half the time.
# Names in anonymous namespaces must therefore be unique within a target.
#
# CMake's own UNITY_BUILD includes files by their absolute paths, with which no two checkouts share the compiler's cache.

option(JANGADA_UNITY "Compile the files of a target together; OFF shows missing includes" ON)
set(JANGADA_UNITY_FILES 30 CACHE STRING "How many files are compiled together at most; of tests, half as many")

# jangada_unity_files(TARGET FILES...): gives TARGET unity files of about equal length that include FILES.
# scripts/lib/lint.py knows them by their ending, and reads them to find the command for each single file.
function(jangada_unity_files target)
  set(files ${ARGN})
  list(SORT files)
  list(LENGTH files count)
  set(most ${JANGADA_UNITY_FILES})
  get_target_property(libraries ${target} LINK_LIBRARIES)
  if(jangada_test_options IN_LIST libraries)  # GoogleTest's macros take the compiler much more memory
    math(EXPR most "(${most} + 1) / 2")
  endif()
  math(EXPR parts "(${count} + ${most} - 1) / ${most}")
  foreach(part RANGE 1 ${parts})
    math(EXPR first "${count} * (${part} - 1) / ${parts}")
    math(EXPR length "${count} * ${part} / ${parts} - ${first}")
    list(SUBLIST files ${first} ${length} lines)
    list(TRANSFORM lines REPLACE "^(.+)$" "#include \"\\1\"\n")
    string(JOIN "" text ${lines})
    set(unity_file ${PROJECT_BINARY_DIR}/unity/${target}.${part}.unity.cc)
    file(CONFIGURE OUTPUT ${unity_file} CONTENT "${text}")
    target_sources(${target} PRIVATE ${unity_file})
  endforeach()
endfunction()

# jangada_unity_target(TARGET): replaces the sources of TARGET by unity files.
# A file stays alone if it is generated, has other options or definitions, or has the property SKIP_UNITY_BUILD_INCLUSION.
function(jangada_unity_target target)
  get_target_property(folder ${target} SOURCE_DIR)
  get_target_property(sources ${target} SOURCES)
  foreach(source IN LISTS sources)
    cmake_path(ABSOLUTE_PATH source BASE_DIRECTORY ${folder} NORMALIZE OUTPUT_VARIABLE path)
    cmake_path(IS_PREFIX PROJECT_BINARY_DIR ${path} generated)
    if(generated OR NOT source MATCHES "\\.cc$")
      list(APPEND alone ${source})
      continue()
    endif()
    get_property(skip SOURCE ${path} TARGET_DIRECTORY ${target} PROPERTY SKIP_UNITY_BUILD_INCLUSION)
    get_property(definitions SOURCE ${path} TARGET_DIRECTORY ${target} PROPERTY COMPILE_DEFINITIONS)
    get_property(options SOURCE ${path} TARGET_DIRECTORY ${target} PROPERTY COMPILE_OPTIONS)
    cmake_path(RELATIVE_PATH path BASE_DIRECTORY ${PROJECT_SOURCE_DIR})
    if(skip OR definitions OR options)
      list(APPEND alone ${source})
    else()
      list(APPEND together ${path})
    endif()
  endforeach()
  list(LENGTH together count)
  if(count LESS 2)
    return()
  endif()
  set_property(TARGET ${target} PROPERTY SOURCES ${alone})
  # GCC takes an included file for a header, in which a class may have no member of a type of an anonymous namespace.
  target_compile_options(${target} PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>)
  # It inlines more in a large file, and then doubts the moves of std::variant. Which of them changes with each new file.
  target_compile_options(${target} PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-maybe-uninitialized>)
  jangada_unity_files(${target} ${together})
endfunction()

# jangada_unity_build(FOLDER): called once, after all targets exist. Does so for each target in FOLDER and below.
function(jangada_unity_build folder)
  get_property(targets DIRECTORY ${folder} PROPERTY BUILDSYSTEM_TARGETS)
  foreach(target IN LISTS targets)
    get_target_property(libraries ${target} LINK_LIBRARIES)
    if(JANGADA_UNITY AND jangada_options IN_LIST libraries)
      jangada_unity_target(${target})
    endif()
  endforeach()
  get_property(folders DIRECTORY ${folder} PROPERTY SUBDIRECTORIES)
  foreach(below IN LISTS folders)
    jangada_unity_build(${below})
  endforeach()
endfunction()

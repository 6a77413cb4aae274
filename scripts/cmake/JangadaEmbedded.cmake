# The client library alone: inside another project (FetchContent, add_subdirectory), or with JANGADA_CLIENT_ONLY to install it.
# It gives the target jangada::client and nothing else. It needs none of the server's libraries, and leaves the build type and
# the compiler's options to its user.
find_package(Threads REQUIRED)
include(${CMAKE_CURRENT_LIST_DIR}/JangadaGrpc.cmake)

# For that project's shared libraries. The variable holds only in this directory and below.
if(NOT DEFINED CMAKE_POSITION_INDEPENDENT_CODE)
  set(CMAKE_POSITION_INDEPENDENT_CODE ON)
endif()

# An optimised Abseil, such as conda-forge's, may lack a function that its Mutex calls only without NDEBUG. A project's debug
# build would not link then. The definition holds only in this directory and below, and no public header includes Abseil.
if(TARGET absl::synchronization)
  get_target_property(abseil_is_prebuilt absl::synchronization IMPORTED)
  if(abseil_is_prebuilt)
    try_compile(JANGADA_ABSEIL_LINKS_WITHOUT_NDEBUG
      SOURCE_FROM_CONTENT mutex.cc "#include <absl/synchronization/mutex.h>\nint main() { absl::Mutex mutex; }\n"
      LINK_LIBRARIES absl::synchronization NO_CACHE)
    if(NOT JANGADA_ABSEIL_LINKS_WITHOUT_NDEBUG)
      add_compile_definitions(NDEBUG)
    endif()
  endif()
endif()

add_library(jangada_options INTERFACE)
target_include_directories(jangada_options INTERFACE ${PROJECT_SOURCE_DIR} ${PROJECT_SOURCE_DIR}/include)
target_compile_options(jangada_options INTERFACE -w)  # that project's warnings are for its own code

# As in JangadaTargets.cmake, without precompiled headers, which would not fit every project's options.
function(jangada_library name)
  cmake_parse_arguments(ARG "COLD" "PRECOMPILED" "SOURCES;PUBLIC;PRIVATE" ${ARGN})
  add_library(${name} STATIC ${ARG_SOURCES})
  target_link_libraries(${name} PUBLIC ${ARG_PUBLIC} PRIVATE jangada_options ${ARG_PRIVATE})
endfunction()

# Each of these returns after the part that the client needs.
foreach(folder base proto storage client)
  add_subdirectory(${folder} EXCLUDE_FROM_ALL)
endforeach()
# The compiler gets the same files as in the full build, which the tests vouch for.
include(${CMAKE_CURRENT_LIST_DIR}/JangadaUnity.cmake)
jangada_unity_build(${PROJECT_SOURCE_DIR})

target_include_directories(jangada_client SYSTEM INTERFACE ${PROJECT_SOURCE_DIR}/include)
target_compile_features(jangada_client INTERFACE cxx_std_23)
add_library(jangada::client ALIAS jangada_client)
set(JANGADA_PROTO_DIR ${PROJECT_SOURCE_DIR}/proto CACHE INTERNAL "The .proto files of Jangada's API")

if(PROJECT_IS_TOP_LEVEL)
  include(${CMAKE_CURRENT_LIST_DIR}/JangadaInstallLibrary.cmake)
endif()

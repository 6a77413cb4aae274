# The libraries whose versions matter, and the two that a build can do without. The code that differs between versions is in
# base/compat; docs/internals/contributing.md lists what we rely on.
include(JangadaGrpc)
find_package(absl CONFIG REQUIRED)
find_package(RocksDB REQUIRED)  # its package takes no other major version than the one that is asked for
if(RocksDB_VERSION VERSION_LESS 7.8)
  message(FATAL_ERROR "RocksDB is of version ${RocksDB_VERSION}, and Jangada needs 7.8 or newer. "
    "JANGADA_LIBRARIES=conda scripts/build.sh builds with a current one.")
endif()

function(jangada_warn_if_untested library version newest_tested)
  string(REGEX MATCH "^[0-9]+\\.[0-9]+" release "${version}")
  if(release VERSION_GREATER newest_tested)
    message(WARNING "${library} ${version} is newer than ${newest_tested}, the newest that Jangada was tested with. "
      "Run scripts/test.sh before you rely on this build.")
  endif()
endfunction()
jangada_warn_if_untested(gRPC "${gRPC_VERSION}" 1.83)
jangada_warn_if_untested(RocksDB "${RocksDB_VERSION}" 11.8)

# RE2 asks for -pthread, which glibc no longer needs; where it is given to some targets, precompiled headers fit others only.
if(TARGET re2::re2)
  set_target_properties(re2::re2 PROPERTIES INTERFACE_COMPILE_OPTIONS "")
endif()

# One file reaches into the Abseil beside gRPC 1.51, and is compiled only for versions that it was checked against.
if(gRPC_VERSION VERSION_LESS 1.52)
  if(absl_VERSION VERSION_GREATER_EQUAL 20220623 AND absl_VERSION VERSION_LESS 20240723)
    set(JANGADA_REPLACE_ABSEIL_SEMAPHORE ON)
  else()
    message(WARNING "With gRPC 1.51 and Abseil ${absl_VERSION}, gRPC's timers stall while the wall clock is set back. "
      "JANGADA_LIBRARIES=conda scripts/build.sh builds with a current gRPC.")
  endif()
endif()

# The parts of Abseil that base/compat calls.
add_library(jangada_abseil INTERFACE)
target_link_libraries(jangada_abseil INTERFACE absl::synchronization)
if(gRPC_VERSION VERSION_GREATER_EQUAL 1.65)
  target_link_libraries(jangada_abseil INTERFACE absl::log_globals absl::log_initialize absl::log_sink_registry)
endif()

# jangada_optional_library(NAME HEADER FEATURE): the target jangada_NAME if the library is installed; else NAME is added to
# JANGADA_MISSING_LIBRARIES. conda-forge lacks both, so the system's are taken with its compiler too. Their folders are searched
# last and stay out of the run path, since they also hold other versions of the environment's libraries.
option(JANGADA_ALL_FEATURES "Stop if cjose or Avro's C library is missing" OFF)
function(jangada_optional_library name header feature)
  find_path(JANGADA_${name}_HEADERS ${header})
  find_library(JANGADA_${name}_LIBRARY ${name} PATHS /usr/lib/${CMAKE_SYSTEM_PROCESSOR}-linux-gnu /usr/lib64)
  if(JANGADA_${name}_HEADERS AND JANGADA_${name}_LIBRARY)
    add_library(jangada_${name} INTERFACE)
    if(NOT JANGADA_${name}_HEADERS IN_LIST CMAKE_CXX_IMPLICIT_INCLUDE_DIRECTORIES)
      target_compile_options(jangada_${name} INTERFACE -idirafter${JANGADA_${name}_HEADERS})
    endif()
    target_link_libraries(jangada_${name} INTERFACE -Wl,${JANGADA_${name}_LIBRARY} -Wl,--allow-shlib-undefined)
  elseif(JANGADA_ALL_FEATURES)
    message(FATAL_ERROR "The library ${name} is missing, which ${feature} needs. scripts/setup.sh installs it on Debian.")
  else()
    set(JANGADA_MISSING_LIBRARIES ${JANGADA_MISSING_LIBRARIES} ${name} PARENT_SCOPE)
  endif()
endfunction()
jangada_optional_library(cjose cjose/cjose.h "the check of an identity provider's tokens")
jangada_optional_library(avro avro/generic.h "the console's view of Avro records")

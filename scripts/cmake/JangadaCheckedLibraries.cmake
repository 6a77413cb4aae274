# A few places of the server depend on the insides of gRPC, Abseil and RocksDB (docs/internals/contributing.md lists
# them). With another version they may compile and then misbehave, so the build stops at a version that they were not
# checked against.
option(JANGADA_UNCHECKED_LIBRARIES "Build with versions of gRPC, Abseil or RocksDB that were not checked" OFF)

# jangada_require_checked(LIBRARY VERSION PATTERN CHECKED): VERSION must match PATTERN, which CHECKED puts into words.
function(jangada_require_checked library version pattern checked)
  if(version MATCHES "${pattern}")
    return()
  endif()
  string(CONCAT text "${library} is of version ${version}, and Jangada was checked against ${checked}. Install such a "
    "version. Or check the places under \"Libraries\" in docs/internals/contributing.md, configure with "
    "-DJANGADA_UNCHECKED_LIBRARIES=ON, and run scripts/test.sh.")
  if(JANGADA_UNCHECKED_LIBRARIES)
    message(WARNING "${text}")
  else()
    message(FATAL_ERROR "${text}")
  endif()
endfunction()

function(jangada_check_libraries grpc abseil rocksdb)
  jangada_require_checked(gRPC "${grpc}" "^1\\.51\\." "1.51")
  jangada_require_checked(Abseil "${abseil}" "^(20220623|20240722)" "20220623 and 20240722")
  # Of RocksDB we rely on formats on disk, which a version between two that share them cannot have changed.
  jangada_require_checked(RocksDB "${rocksdb}" "^(7\\.([89]|10)|8\\.[0-9]+|9\\.([0-9]|10))\\." "7.8 to 9.10")
endfunction()

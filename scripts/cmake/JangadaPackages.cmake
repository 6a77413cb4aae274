# The Debian packages, as CPack makes them for scripts/package.sh: jangada of the components `programs` and `system`,
# libjangada-dev of `library`.

# What belongs to fixed places of a Debian system; `cmake --install` leaves it out.
set(debian ${PROJECT_SOURCE_DIR}/deploy/debian)
set(system COMPONENT system EXCLUDE_FROM_ALL)
install(FILES deploy/jangada.service deploy/jangada-mirror.service DESTINATION /lib/systemd/system ${system})
install(FILES ${debian}/logrotate DESTINATION /etc/logrotate.d RENAME jangada ${system})
install(FILES ${debian}/first-node.yaml DESTINATION ${CMAKE_INSTALL_DATADIR}/jangada ${system})
install(FILES ${zsh_completion} DESTINATION ${CMAKE_INSTALL_DATADIR}/zsh/vendor-completions ${system})
install(FILES README.md ARCHITECTURE.md DESTINATION ${CMAKE_INSTALL_DOCDIR} ${system})
install(DIRECTORY docs DESTINATION ${CMAKE_INSTALL_DOCDIR} ${system} PATTERN examples EXCLUDE)

set(CPACK_GENERATOR DEB)
set(CPACK_VERBATIM_VARIABLES ON)
set(CPACK_STRIP_FILES ON)
set(CPACK_PACKAGE_CONTACT "Jangada maintainers")
set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "partitioned, replicated log for Kafka and gRPC clients")
set(CPACK_INSTALL_DEFAULT_DIRECTORY_PERMISSIONS
  OWNER_READ OWNER_WRITE OWNER_EXECUTE GROUP_READ GROUP_EXECUTE WORLD_READ WORLD_EXECUTE)
set(CPACK_DEB_COMPONENT_INSTALL ON)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_COMPONENTS_ALL programs system library)
set(CPACK_COMPONENT_PROGRAMS_GROUP server)
set(CPACK_COMPONENT_SYSTEM_GROUP server)

set(CPACK_DEBIAN_SERVER_PACKAGE_NAME jangada)
set(CPACK_DEBIAN_SERVER_PACKAGE_SECTION database)
set(CPACK_DEBIAN_SERVER_DESCRIPTION "The server, its systemd units, and the command line.")
set(CPACK_DEBIAN_SERVER_PACKAGE_SHLIBDEPS ON)
# Searched first: the system may prefer another compiler's libstdc++, which no package owns.
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS_PRIVATE_DIRS /usr/lib/${CMAKE_LIBRARY_ARCHITECTURE})
set(CPACK_DEBIAN_SERVER_PACKAGE_DEPENDS "passwd, ca-certificates")  # the authorities of identity providers
set(CPACK_DEBIAN_SERVER_PACKAGE_SUGGESTS "bash-completion, logrotate")
set(CPACK_DEBIAN_SERVER_PACKAGE_CONTROL_EXTRA ${debian}/conffiles ${debian}/postinst ${debian}/prerm ${debian}/postrm)
set(CPACK_DEBIAN_SERVER_PACKAGE_CONTROL_STRICT_PERMISSION ON)

set(CPACK_DEBIAN_LIBRARY_PACKAGE_NAME libjangada-dev)
set(CPACK_DEBIAN_LIBRARY_PACKAGE_SECTION libdevel)
set(CPACK_DEBIAN_LIBRARY_DESCRIPTION "The C++ client library, its headers and CMake package, and the .proto files.")
# gRPC's own CMake package fails without the code generators.
string(JOIN ", " CPACK_DEBIAN_LIBRARY_PACKAGE_DEPENDS
  libgrpc++-dev libprotobuf-dev protobuf-compiler-grpc liblz4-dev libsnappy-dev libssl-dev libzstd-dev zlib1g-dev pkg-config
  "libcurl4-openssl-dev | libcurl-dev" ca-certificates)

include(CPack)

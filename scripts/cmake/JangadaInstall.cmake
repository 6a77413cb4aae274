# What `cmake --install` installs: the C++ library, the two programs, the configuration with every option, a systemd unit,
# alert rules, a dashboard, and what lets bash complete the command line.
include(JangadaInstallLibrary)

# The script comes from the program, which alone knows its commands. bash looks for it under the program's name.
set(completion ${CMAKE_BINARY_DIR}/package/completions/jangada)
set(zsh_completion ${CMAKE_BINARY_DIR}/package/completions/_jangada)
add_custom_command(OUTPUT ${completion} ${zsh_completion}
  COMMAND ${CMAKE_COMMAND} -E make_directory ${CMAKE_BINARY_DIR}/package/completions
  COMMAND jangada completion bash > ${completion}
  COMMAND jangada completion zsh > ${zsh_completion}
  DEPENDS jangada VERBATIM)
add_custom_target(jangada_completion ALL DEPENDS ${completion})

# What must be built before `cmake --install`; everything else is for tests.
add_custom_target(installable DEPENDS jangada jangada-server jangada_archive jangada_completion)

# The Debian package's units, for programs that are installed without the package.
function(install_local_unit source name)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${source})
  file(READ ${source} unit)
  string(REPLACE /usr/bin/ /usr/local/bin/ unit "${unit}")
  file(WRITE ${CMAKE_BINARY_DIR}/package/${name} "${unit}")
  install(FILES ${CMAKE_BINARY_DIR}/package/${name} DESTINATION ${CMAKE_INSTALL_DATADIR}/jangada COMPONENT local_unit)
endfunction()
install_local_unit(deploy/jangada.service jangada-server.service)
install_local_unit(deploy/jangada-mirror.service jangada-mirror.service)
# zsh has one folder for what is installed by hand, and another for Debian's packages.
install(FILES ${zsh_completion} DESTINATION ${CMAKE_INSTALL_DATADIR}/zsh/site-functions COMPONENT local_unit)

set(CMAKE_INSTALL_DEFAULT_COMPONENT_NAME programs)
install(TARGETS jangada jangada-server RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR})
install(FILES deploy/jangada.yaml deploy/prometheus-alerts.yml deploy/grafana-dashboard.json
  DESTINATION ${CMAKE_INSTALL_DATADIR}/jangada)
install(FILES ${completion} DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions)

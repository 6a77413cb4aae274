# Tokens of identity providers on real nodes, with a stand-in for the provider.
foreach(test node_tokens_test node_keys_test)
  jangada_python_test(${test} FILE ../fixture/python_clients.py ARGS ${CMAKE_CURRENT_SOURCE_DIR}/${test}.py
    TIMEOUT 300 LABELS integration ENVIRONMENT JANGADA_BUILD=${CMAKE_BINARY_DIR})
endforeach()

# The C++ library and the command line.
add_executable(idle_program idle_program.cc)
target_link_libraries(idle_program PRIVATE jangada_options jangada_client)
jangada_cold(idle_program jangada_std_headers)
jangada_python_test(cpp_client_test TIMEOUT 400 LABELS integration)
jangada_python_test(cli_login_test TIMEOUT 400 LABELS integration)
jangada_python_test(refused_tokens_test TIMEOUT 400 LABELS integration)
jangada_python_test(large_providers_test TIMEOUT 400 LABELS integration)

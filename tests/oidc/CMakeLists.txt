# Tokens of identity providers on real nodes, with a stand-in for the provider.
jangada_python_test(node_tokens_test LABELS integration downloads)
jangada_python_test(node_keys_test LABELS integration downloads)

# The C++ library and the command line.
add_executable(idle_program idle_program.cc)
target_link_libraries(idle_program PRIVATE jangada_options jangada_client)
jangada_cold(idle_program jangada_std_headers)
jangada_python_test(cpp_client_test LABELS integration extended)
jangada_python_test(cli_login_test LABELS integration extended)
jangada_python_test(refused_tokens_test LABELS integration)
jangada_python_test(large_providers_test LABELS integration extended)

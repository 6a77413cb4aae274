# Tokens of identity providers on real nodes, with a stand-in for the provider.
foreach(test node_tokens_test node_keys_test)
  jangada_python_test(${test} FILE ../fixture/python_clients.py ARGS ${CMAKE_CURRENT_SOURCE_DIR}/${test}.py
    TIMEOUT 300 LABELS integration ENVIRONMENT JANGADA_BUILD=${CMAKE_BINARY_DIR})
endforeach()

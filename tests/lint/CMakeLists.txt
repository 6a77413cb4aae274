# The rules of include and style as tests: fast, over the sources and the core's library.
# scripts/lint.sh runs the other files here, which need the linters.
jangada_python_test(lint_test)
jangada_python_test(core_symbols_test)

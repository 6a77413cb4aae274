# What is quick to check of the packages, without root. scripts/package.sh --test installs them (acceptance.py).
jangada_python_test(join_test LABELS packages extended)
jangada_python_test(growth_test LABELS packages extended)
jangada_python_test(service_manager_test LABELS packages extended)
if(NOT JANGADA_SANITIZED)
  jangada_python_test(authorities_test LABELS packages extended)
  jangada_python_test(contents_test LABELS packages extended)

  # The installed Python package.
  jangada_python_test(python_package_test LABELS packages downloads)
  foreach(cases client consumer deployment ending error failure loop model producer security service token token_source transaction worker)
    jangada_python_test(python_${cases}_test FILE python_${cases}_cases.py LABELS packages downloads)
  endforeach()
endif()

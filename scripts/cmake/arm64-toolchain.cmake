# Cross-compiles for arm64 against the libraries in JANGADA_SYSROOT, which scripts/arm64.sh unpacks.
set(CMAKE_SYSTEM_NAME Linux)
set(CMAKE_SYSTEM_PROCESSOR aarch64)
set(CMAKE_CXX_COMPILER aarch64-linux-gnu-g++)
set(CMAKE_SYSROOT ${JANGADA_SYSROOT})
set(CMAKE_TRY_COMPILE_PLATFORM_VARIABLES JANGADA_SYSROOT)
set(CMAKE_EXE_LINKER_FLAGS_INIT -B/usr/bin)  # where the cross-compiler finds mold, which links for every processor
set(CMAKE_GTEST_DISCOVER_TESTS_DISCOVERY_MODE PRE_TEST)  # the build cannot run a test program to list its cases

# The code generators are this machine's; all else is the target's.
set(CMAKE_FIND_ROOT_PATH_MODE_PROGRAM NEVER)
set(CMAKE_FIND_ROOT_PATH_MODE_LIBRARY ONLY)
set(CMAKE_FIND_ROOT_PATH_MODE_INCLUDE ONLY)
set(CMAKE_FIND_ROOT_PATH_MODE_PACKAGE ONLY)
set(ENV{PKG_CONFIG_SYSROOT_DIR} ${JANGADA_SYSROOT})
set(ENV{PKG_CONFIG_LIBDIR} ${JANGADA_SYSROOT}/usr/lib/aarch64-linux-gnu/pkgconfig:${JANGADA_SYSROOT}/usr/share/pkgconfig)

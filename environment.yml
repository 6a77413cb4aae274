# Today's libraries, with a compiler and the tools of the tests. scripts/setup.sh makes this environment in build/conda
# where it cannot use apt, or with JANGADA_LIBRARIES=conda. The tarball and the image ship these libraries.
# The pins leave room for patch releases. After raising one, run scripts/test.sh --all with it, and
# name the version in scripts/cmake/JangadaLibraries.cmake.
channels:
  - conda-forge
  - nodefaults
dependencies:
  # The build
  - gxx=16.2
  - binutils=2.46
  - cmake=4.4
  - ninja=1.13
  - ccache=4.14
  - mold=2.40
  - pkg-config=0.29
  - python=3.11
  # The libraries
  - libgrpc=1.83
  - libprotobuf=7.35
  - libabseil=20260526
  - re2=2025.11
  - rocksdb=11.8
  - snappy=1.2
  - zstd=1.5
  - lz4-c=1.10
  - zlib=1.3
  - libboost-devel=1.91
  - spdlog=1.17
  - fmt=12.1
  - yaml-cpp=0.8
  - nlohmann_json=3.12
  - cli11=2.7
  - pugixml=1.15
  - openssl=3.6
  - libcurl=8.23
  - gperftools=2.18
  # The tests
  - gtest=1.17
  - gmock=1.17
  - pytest=8.4
  - pytest-subtests=0.15
  - grpcio=1.83
  - protobuf=7.35
  - kafkacat=1.7
  - librdkafka=2.13
  - libfaketime=0.9
  - strace=7.2
  - procps-ng=4.0
  - zsh=5.9
  - curl=8.23

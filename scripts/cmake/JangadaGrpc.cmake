# Finds gRPC, Protobuf and their code generators: the targets gRPC::grpc++, protobuf::libprotobuf and protobuf::protoc, and
# JANGADA_GRPC_PLUGIN. A project that includes Jangada may have found or built them already, and then its own are used.
if(NOT TARGET gRPC::grpc++ AND TARGET grpc++)  # built from source, by FetchContent
  add_library(gRPC::grpc++ ALIAS grpc++)
endif()
if(NOT TARGET gRPC::grpc++)
  find_package(gRPC 1.51 CONFIG REQUIRED)  # pkg-config takes a minute for all that it needs
endif()
if(NOT TARGET absl::strings)  # gRPC usually brings it
  find_package(absl CONFIG REQUIRED)
endif()
# After gRPC, which brings the package of a newer Protobuf. CMake's own module leaves out Abseil, which that needs.
if(NOT TARGET protobuf::libprotobuf OR NOT TARGET protobuf::protoc)
  find_package(Protobuf 3.21 REQUIRED)
endif()

if(TARGET grpc_cpp_plugin)
  set(JANGADA_GRPC_PLUGIN $<TARGET_FILE:grpc_cpp_plugin>)
elseif(TARGET gRPC::grpc_cpp_plugin AND NOT CMAKE_CROSSCOMPILING)
  set(JANGADA_GRPC_PLUGIN $<TARGET_FILE:gRPC::grpc_cpp_plugin>)
else()
  find_program(JANGADA_GRPC_PLUGIN grpc_cpp_plugin REQUIRED)
endif()

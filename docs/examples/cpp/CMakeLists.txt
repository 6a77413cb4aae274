# The payment flow in C++. Outside of Jangada's own tree this is all that a project needs:
#   cmake -S . -B build -DCMAKE_PREFIX_PATH=/where/jangada/is/installed && cmake --build build
cmake_minimum_required(VERSION 3.25...4.4)
project(payments CXX)

find_package(jangada 0.1 REQUIRED)

foreach(program hello send_orders bill_orders book_payments
    payments_producer payments_consumer payments_settler payments_worker payments_notifier)
  add_executable(${program} ${program}.cc)
  target_link_libraries(${program} PRIVATE jangada::client)
endforeach()

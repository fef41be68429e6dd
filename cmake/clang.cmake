# The toolchain file of the presets that use Clang. They get the C++ library of the g++ that compiles the release build,
# because Clang would otherwise take the system's, which may be older.

execute_process(COMMAND g++ -print-libgcc-file-name OUTPUT_VARIABLE archive COMMAND_ERROR_IS_FATAL ANY)
cmake_path(GET archive PARENT_PATH gcc_folder)
cmake_path(NORMAL_PATH gcc_folder)
set(CMAKE_C_FLAGS_INIT --gcc-install-dir=${gcc_folder})
set(CMAKE_CXX_FLAGS_INIT --gcc-install-dir=${gcc_folder})

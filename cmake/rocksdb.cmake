# Finds RocksDB, and in it the private symbols of sim/rocks/private_symbols.h. Sets:
#   ORRERY_ROCKSDB_LIBRARY   what to link
#   ORRERY_ROCKSDB_SYMBOLS   the text of a header that defines the mangled name of each symbol
#
# A program with the target property ORRERY_PREFERS_STATIC_ROCKSDB links the static library, which is faster, if that is
# installed and no sanitizer is on. Other programs keep the shared library, which the distribution can update.

option(ORRERY_ROCKSDB_STATIC "Link programs with librocksdb.a even if the shared library would do" OFF)

find_library(ORRERY_ROCKSDB_SHARED NAMES librocksdb.so)
find_path(ORRERY_ROCKSDB_HEADERS rocksdb/db.h)
orrery_require("the shared library and headers of RocksDB" librocksdb-dev ORRERY_ROCKSDB_SHARED ORRERY_ROCKSDB_HEADERS)
string(REGEX REPLACE "so$" "a" ORRERY_ROCKSDB_ARCHIVE ${ORRERY_ROCKSDB_SHARED})

# The newest public option that storage/ uses.
file(STRINGS ${ORRERY_ROCKSDB_HEADERS}/rocksdb/advanced_options.h has_blob_cache REGEX " blob_cache = ")
orrery_require("RocksDB 7.8 or later" librocksdb-dev has_blob_cache)

# The mangled names that begin with `prefix` among what `readelf FLAG` prints of the shared library.
function(orrery_rocksdb_names out flag prefix)
  execute_process(COMMAND ${CMAKE_READELF} --wide ${flag} ${ORRERY_ROCKSDB_SHARED} COMMAND grep -o "${prefix}[A-Za-z0-9_]*"
    OUTPUT_VARIABLE names OUTPUT_STRIP_TRAILING_WHITESPACE)
  string(REPLACE "\n" ";" names "${names}")
  set(${out} ${names} PARENT_SCOPE)
endfunction()

# Of several overloads the one with the most parameters is taken: the others call it.
function(orrery_rocksdb_symbol macro name prefix)
  set(names ${defined})
  list(FILTER names INCLUDE REGEX "^${prefix}")
  if(NOT names)
    message(FATAL_ERROR "The simulator needs rocksdb::${name}, which ${ORRERY_ROCKSDB_SHARED} does not export.")
  endif()
  list(SORT names)
  list(GET names -1 symbol)
  set(ORRERY_ROCKSDB_SYMBOLS "${ORRERY_ROCKSDB_SYMBOLS}#define ORRERY_ROCKSDB_${macro} \"${symbol}\"\n" PARENT_SCOPE)
  if(ARGN STREQUAL REPLACED)
    set(replaced ${replaced} ${symbol} PARENT_SCOPE)
  endif()
endfunction()

# A copy of librocksdb.a in which the `replaced` symbols are weak, followed by the libraries that it needs.
function(orrery_static_rocksdb out)
  set(archive ${ORRERY_ROCKSDB_ARCHIVE})
  if(NOT EXISTS ${archive})
    message(FATAL_ERROR "The simulator needs ${archive}, or a shared RocksDB that was linked without -Bsymbolic.")
  endif()
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${archive})
  file(TIMESTAMP ${archive} written %s)
  string(MD5 inputs "${archive};${written};${replaced}")
  set(copy ${CMAKE_BINARY_DIR}/librocksdb-${inputs}.a)
  if(NOT EXISTS ${copy})
    list(TRANSFORM replaced PREPEND --weaken-symbol=)
    execute_process(COMMAND ${CMAKE_OBJCOPY} ${replaced} ${archive} ${copy}.new COMMAND_ERROR_IS_FATAL ANY)
    file(RENAME ${copy}.new ${copy})
  endif()
  execute_process(COMMAND env LC_ALL=C ${CMAKE_READELF} --dynamic ${ORRERY_ROCKSDB_SHARED} OUTPUT_VARIABLE section)
  string(REGEX MATCHALL "Shared library: .lib[A-Za-z0-9_.+-]+" needed "${section}")
  list(TRANSFORM needed REPLACE "Shared library: ." "-l:")
  list(FILTER needed EXCLUDE REGEX ":lib(c|m|gcc_s|stdc\\+\\+)\\.so")
  set(${out} ${copy} ${needed} PARENT_SCOPE)
endfunction()

function(orrery_inspect_rocksdb)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${ORRERY_ROCKSDB_SHARED})
  set(classes "_ZN7rocksdb\\(21PeriodicTaskScheduler\\|6DBImpl\\|6Random\\)")
  orrery_rocksdb_names(defined --dyn-syms ${classes})
  set(replaced "")
  set(ORRERY_ROCKSDB_SYMBOLS "")
  orrery_rocksdb_symbol(REGISTER_TASK PeriodicTaskScheduler::Register _ZN7rocksdb21PeriodicTaskScheduler8RegisterE REPLACED)
  orrery_rocksdb_symbol(SESSION_ID DBImpl::GenerateDbSessionId _ZN7rocksdb6DBImpl19GenerateDbSessionIdB REPLACED)
  orrery_rocksdb_symbol(WRITE_OPTIONS DBImpl::WriteOptionsFile _ZN7rocksdb6DBImpl16WriteOptionsFileE REPLACED)
  orrery_rocksdb_symbol(THREAD_RANDOM Random::GetTLSInstance _ZN7rocksdb6Random14GetTLSInstanceE)
  set(ORRERY_ROCKSDB_SYMBOLS ${ORRERY_ROCKSDB_SYMBOLS} PARENT_SCOPE)

  # A program can replace a function of a shared library only if the library calls it through a relocation. One that was
  # linked with -Bsymbolic or -Bsymbolic-functions, as Ubuntu's are, has none for its own functions.
  orrery_rocksdb_names(relocated --relocs ${classes})
  set(bound ${replaced})
  list(REMOVE_ITEM bound "" ${relocated})
  if(bound OR ORRERY_ROCKSDB_STATIC)
    message(STATUS "RocksDB: programs link the static library")
    # The archive is not position-independent, so the installed shared libraries keep the shared RocksDB.
    set(is_static "$<STREQUAL:$<TARGET_PROPERTY:TYPE>,EXECUTABLE>")
  elseif(EXISTS ${ORRERY_ROCKSDB_ARCHIVE} AND NOT ORRERY_ASAN AND NOT ORRERY_TSAN)
    set(is_static "$<BOOL:$<TARGET_PROPERTY:ORRERY_PREFERS_STATIC_ROCKSDB>>")
  else()
    set(ORRERY_ROCKSDB_LIBRARY ${ORRERY_ROCKSDB_SHARED} PARENT_SCOPE)
    return()
  endif()
  list(APPEND replaced _ZN7rocksdb6crc32c6ExtendEjPKcm)  # By storage/rocks/rocks_crc32c.cc.
  orrery_static_rocksdb(static)
  list(TRANSFORM static REPLACE "^.+$" "$<${is_static}:\\0>")
  add_library(orrery_rocksdb INTERFACE IMPORTED)
  target_link_libraries(orrery_rocksdb INTERFACE ${static} "$<$<NOT:${is_static}>:${ORRERY_ROCKSDB_SHARED}>")
  set(ORRERY_ROCKSDB_LIBRARY orrery_rocksdb PARENT_SCOPE)
endfunction()

orrery_inspect_rocksdb()

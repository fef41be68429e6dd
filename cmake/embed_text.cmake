# cmake -DNAME=kName -DINPUT=FILE -DOUTPUT=FILE.cc -P embed_text.cmake. See orrery_embed_text in targets.cmake.
file(READ ${INPUT} text)
string(FIND "${text}" ")embedded\"" delimiter)
if(NOT delimiter EQUAL -1)
  message(FATAL_ERROR "${INPUT} cannot be embedded: it contains the end of the raw string, )embedded\"")
endif()
file(WRITE ${OUTPUT} "#include <string_view>
namespace orrery {
using namespace std::string_view_literals;
extern constinit const std::string_view ${NAME} = R\"embedded(${text})embedded\"sv;
}
")

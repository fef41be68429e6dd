#include "sim/inside_node.h"

#include "runtime/base/assert.h"

extern "C" {
int orrery_sim_inside_node = 0;
}

namespace orrery::sim {
namespace {
NodeContext* current_context = nullptr;
uint64_t turns_begun = 0;  // lint: allow(global) the watchdog's signal handler reads it
}  // namespace

void ReportForbiddenCall(const char* function) {
  orrery_sim_inside_node = 0;  // What follows may use the operating system.
  AssertionFailed(kStaysOffTheSystem, function, __FILE__, __LINE__);
}

InsideNode::InsideNode(NodeContext* context) : outer_(current_context) {
  current_context = context;
  ++orrery_sim_inside_node;
  ++turns_begun;
}
InsideNode::~InsideNode() {
  --orrery_sim_inside_node;
  current_context = outer_;
}
NodeContext* InsideNode::Current() {
  return current_context;
}
uint64_t InsideNode::turns() {
  return turns_begun;
}

OutsideNode::OutsideNode() : outer_(orrery_sim_inside_node) {
  orrery_sim_inside_node = 0;
}
OutsideNode::~OutsideNode() {
  orrery_sim_inside_node = outer_;
}

}  // namespace orrery::sim

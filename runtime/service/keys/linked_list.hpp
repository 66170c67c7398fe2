#pragma once

namespace troupe::detail {

/// A list whose links are members of its nodes, so that it never allocates. It owns none of them. Not thread-safe.
template <class Node, Node* Node::* Next, Node* Node::* Previous>
class linked_list {
 public:
  [[nodiscard]] Node* first() const noexcept { return first_; }
  [[nodiscard]] Node* last() const noexcept { return last_; }

  /// Null for the first. Its own link may be stale, so that `pop` need not touch the node behind.
  [[nodiscard]] Node* before(const Node& node) const noexcept {
    return &node == first_ ? nullptr : node.*Previous;
  }

  void push(Node& node) noexcept {
    node.*Next = nullptr;
    node.*Previous = last_;
    (last_ == nullptr ? first_ : last_->*Next) = &node;
    last_ = &node;
  }
  void push_front(Node& node) noexcept {
    node.*Next = first_;
    (first_ == nullptr ? last_ : first_->*Previous) = &node;
    first_ = &node;
  }
  /// For an empty list, and a node that was in none.
  void push_only(Node& node) noexcept { first_ = last_ = &node; }
  void insert_after(Node& earlier, Node& node) noexcept {
    node.*Previous = &earlier;
    node.*Next = earlier.*Next;
    earlier.*Next = &node;
    (node.*Next == nullptr ? last_ : node.*Next->*Previous) = &node;
  }
  void remove(Node& node) noexcept {
    Node* const previous = before(node);
    (previous == nullptr ? first_ : previous->*Next) = node.*Next;
    (node.*Next == nullptr ? last_ : node.*Next->*Previous) = previous;
  }
  /// Removes the first node, which must exist.
  [[nodiscard]] Node& pop() noexcept {
    Node& node = *first_;
    first_ = node.*Next;
    if (first_ == nullptr) last_ = nullptr;
    return node;
  }

 private:
  Node* first_ = nullptr;
  Node* last_ = nullptr;
};

}  // namespace troupe::detail

#pragma once

#include <Eigen/Core>

namespace troupe::grammar {

using strided_matrix =
    Eigen::Map<const Eigen::MatrixXf, 0, Eigen::Stride<Eigen::Dynamic, Eigen::Dynamic>>;

/// Returns a view of a matrix, or of a block or the transpose of one. The matrix must outlive the view.
template <class Matrix>
[[nodiscard]] strided_matrix strided(const Matrix& matrix) {
  return {matrix.data(), matrix.rows(), matrix.cols(), {matrix.colStride(), matrix.rowStride()}};
}

/// Adds `left` * `right` to `sum`, for matrices that fit into the processor's cache. The sizes must agree,
/// and `sum` must not overlap the factors.
///
/// Eigen chooses its instructions when it is compiled, and the program must run on every x86-64. This
/// function uses AVX2 if the processor has it and the rows are a multiple of 8, and Eigen otherwise. The two
/// round differently.
void add_product(Eigen::Ref<Eigen::MatrixXf> sum, const Eigen::Ref<const Eigen::MatrixXf>& left,
                 const strided_matrix& right);

/// Multiplies each of the blocks that stand side by side in `left` with `right`, and returns the products one
/// below the other. `right` has at least one row, each block has as many columns as that, and `left` is finite.
///
/// One or three blocks use AVX2 where `add_product` would, and zeros in `right` then take no time. Two thirds
/// of the inputs of a network are zero, and two fifths of its hidden values.
[[nodiscard]] Eigen::MatrixXf stacked_products(const Eigen::Ref<const Eigen::MatrixXf>& left,
                                               const Eigen::Ref<const Eigen::MatrixXf>& right);

}  // namespace troupe::grammar

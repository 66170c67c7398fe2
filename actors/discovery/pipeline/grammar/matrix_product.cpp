#include "actors/discovery/pipeline/grammar/matrix_product.hpp"

#include <cstring>

namespace troupe::grammar {

#if defined(__x86_64__)
namespace {

using Eigen::Index;
constexpr Index vector_rows = 8;
constexpr Index tile_vectors = 10;  // Six registers remain for the factors.
constexpr Index max_height = 5;     // vectors; the networks for fields have 40 rows
using row_vector [[gnu::vector_size(vector_rows * sizeof(float))]] = float;

/// Adds the product in `Height` vectors from `row` on and in the columns from `first` on, `Width` at a
/// time and the rest in narrower tiles. The sums of a tile stay in the 16 registers.
template <Index Height, Index Width>
[[gnu::target("avx2,fma")]] void add_tiles(Eigen::Ref<Eigen::MatrixXf>& sum,
                                           const Eigen::Ref<const Eigen::MatrixXf>& left,
                                           const strided_matrix& right, Index row, Index first) {
  for (; first + Width <= sum.cols(); first += Width) {
    // NOLINTNEXTLINE(modernize-avoid-c-arrays): a template argument would lose the vector attribute
    row_vector tile[static_cast<std::size_t>(Height * Width)]{};
    for (Index inner = 0; inner < left.cols(); ++inner) {
      for (Index part = 0; part < Height; ++part) {
        row_vector factors;
        std::memcpy(&factors, &left.coeffRef(row + part * vector_rows, inner), sizeof factors);
        asm("" : "+x"(factors));  // Without this, GCC loads them again for each column.
        for (Index i = 0; i < Width; ++i)
          tile[i * Height + part] += factors * right.coeff(inner, first + i);
      }
    }
#pragma GCC unroll 16  // A variable index would keep the tile in memory.
    for (Index i = 0; i < Height * Width; ++i) {
      float* target = &sum.coeffRef(row + i % Height * vector_rows, first + i / Height);
      row_vector values;
      std::memcpy(&values, target, sizeof values);
      values += tile[i];
      std::memcpy(target, &values, sizeof values);
    }
  }
  if constexpr (Width > 1) add_tiles<Height, Width - 1>(sum, left, right, row, first);
}

/// Adds the product's rows from `row` on, `Height` vectors at a time and the rest in lower tiles.
template <Index Height>
void add_rows(Eigen::Ref<Eigen::MatrixXf>& sum, const Eigen::Ref<const Eigen::MatrixXf>& left,
              const strided_matrix& right, Index row) {
  for (; row + Height * vector_rows <= sum.rows(); row += Height * vector_rows)
    add_tiles<Height, tile_vectors / Height>(sum, left, right, row, 0);
  if constexpr (Height > 1) add_rows<Height - 1>(sum, left, right, row);
}

}  // namespace
#endif

void add_product(Eigen::Ref<Eigen::MatrixXf> sum, const Eigen::Ref<const Eigen::MatrixXf>& left,
                 const strided_matrix& right) {
#if defined(__x86_64__)
  if (sum.rows() % vector_rows == 0 && __builtin_cpu_supports("avx2") != 0 &&
      __builtin_cpu_supports("fma") != 0)
    return add_rows<max_height>(sum, left, right, 0);
#endif
  sum.noalias() += left * right;
}

}  // namespace troupe::grammar

#include "actors/apps/discovery/pipeline/grammar/matrix_product.hpp"

#if defined(__x86_64__)
#include <immintrin.h>
#endif

#include <algorithm>
#include <bit>
#include <cstdint>
#include <cstring>
#include <vector>

namespace troupe::grammar {

using Eigen::Index;

#if defined(__x86_64__)
namespace {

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

constexpr Index mask_bits = 64;

/// A matrix with a bit for each entry, which is set unless the entry is zero.
struct sparse_view {
  [[gnu::target("avx2")]] explicit sparse_view(const Eigen::Ref<const Eigen::MatrixXf>& matrix)
      : values(matrix) {
    masks.reserve(static_cast<std::size_t>(matrix.cols() * (matrix.rows() / mask_bits + 1)));
    for (Index column = 0; column < matrix.cols(); ++column) {
      for (Index begin = 0; begin < matrix.rows(); begin += mask_bits) {
        const float* entries = &matrix.coeffRef(begin, column);
        const auto count = std::min(mask_bits, matrix.rows() - begin);
        std::uint64_t mask = 0;
        Index bit = 0;
        for (; bit + vector_rows <= count; bit += vector_rows) {
          const auto differs = _mm256_cmp_ps(_mm256_loadu_ps(entries + bit), __m256{}, _CMP_NEQ_UQ);
          mask |= static_cast<std::uint64_t>(_mm256_movemask_ps(differs)) << bit;
        }
        for (; bit < count; ++bit) mask |= static_cast<std::uint64_t>(entries[bit] != 0) << bit;
        masks.push_back(mask);
      }
    }
  }

  const Eigen::Ref<const Eigen::MatrixXf>& values;
  std::vector<std::uint64_t> masks;  // column by column; each column begins with a new word
};

/// Adds `factor` times the `Height` vectors at `source` to `sums`.
template <Index Height>
[[gnu::target("avx2,fma"), gnu::always_inline]] inline void add_multiple(row_vector* sums,
                                                                         const float* source,
                                                                         float factor) {
  asm("" : "+r"(source));  // Without this, GCC computes an address for each vector.
  for (Index part = 0; part < Height; ++part) {
    row_vector values;
    std::memcpy(&values, source + part * vector_rows, sizeof values);
    sums[part] += values * factor;
  }
}

/// Writes `Height` vectors from `row` on of each of the `stacked_products`, a column at a time. The sums
/// stay in up to 15 registers.
template <Index Height, Index Blocks>
[[gnu::target("avx2,fma")]] void stack_tiles(Eigen::MatrixXf& products,
                                             const Eigen::Ref<const Eigen::MatrixXf>& left,
                                             const sparse_view& right, Index row) {
  const auto rows = left.rows();
  const auto depth = right.values.rows();
  const auto block_stride = depth * left.outerStride();
  const auto* next_mask = right.masks.data();
  for (Index column = 0; column < products.cols(); ++column) {
    // NOLINTNEXTLINE(modernize-avoid-c-arrays): a template argument would lose the vector attribute
    row_vector tile[static_cast<std::size_t>(Height * Blocks)]{};
    for (Index begin = 0; begin < depth; begin += mask_bits) {
      const float* values = &right.values.coeffRef(begin, column);
      const float* first_source = &left.coeffRef(row, begin);
      for (auto mask = *next_mask++; mask != 0; mask &= mask - 1) {
        const Index inner = std::countr_zero(mask);
        const float* source = first_source + inner * left.outerStride();
        for (Index block = 0; block < Blocks; ++block)
          add_multiple<Height>(tile + block * Height, source + block * block_stride, values[inner]);
      }
    }
    float* target = &products(row, column);
#pragma GCC unroll 16
    for (Index i = 0; i < Height * Blocks; ++i) {
      const row_vector sums = tile[i];
      std::memcpy(target + i / Height * rows + i % Height * vector_rows, &sums, sizeof sums);
    }
  }
}

/// Writes the rows from `row` on, `Height` vectors at a time and the rest in lower tiles.
template <Index Height, Index Blocks>
void stack_rows(Eigen::MatrixXf& products, const Eigen::Ref<const Eigen::MatrixXf>& left,
                const sparse_view& right, Index row) {
  for (; row + Height * vector_rows <= left.rows(); row += Height * vector_rows)
    stack_tiles<Height, Blocks>(products, left, right, row);
  if constexpr (Height > 1) stack_rows<Height - 1, Blocks>(products, left, right, row);
}

bool can_use_tiles(Index rows) {
  return rows % vector_rows == 0 && __builtin_cpu_supports("avx2") != 0 &&
         __builtin_cpu_supports("fma") != 0;
}

}  // namespace
#endif

void add_product(Eigen::Ref<Eigen::MatrixXf> sum, const Eigen::Ref<const Eigen::MatrixXf>& left,
                 const strided_matrix& right) {
#if defined(__x86_64__)
  if (can_use_tiles(sum.rows())) return add_rows<max_height>(sum, left, right, 0);
#endif
  sum.noalias() += left * right;
}

Eigen::MatrixXf stacked_products(const Eigen::Ref<const Eigen::MatrixXf>& left,
                                 const Eigen::Ref<const Eigen::MatrixXf>& right) {
  const auto blocks = left.cols() / right.rows();
  Eigen::MatrixXf products(blocks * left.rows(), right.cols());
#if defined(__x86_64__)
  if ((blocks == 1 || blocks == 3) && can_use_tiles(left.rows())) {
    (blocks == 1 ? stack_rows<max_height, 1> : stack_rows<max_height, 3>)(products, left,
                                                                          sparse_view(right), 0);
    return products;
  }
#endif
  for (Index block = 0; block < blocks; ++block)
    products.middleRows(block * left.rows(), left.rows()).noalias() =
        left.middleCols(block * right.rows(), right.rows()) * right;
  return products;
}

}  // namespace troupe::grammar

troupe_discovery_core(grammar
  SOURCES ber_shape.cpp body_builder.cpp body_builder_lists.cpp byte_marks.cpp checksum_examples.cpp checksum_position.cpp
    checksum_screen.cpp checksum_search.cpp choices.cpp clocks.cpp column_evidence.cpp columns.cpp crc_algebra.cpp cuts.cpp
    embedded_content.cpp few_messages.cpp field_cutter.cpp field_description.cpp field_evidence.cpp grammar.cpp
    grammar_model.cpp item_lists.cpp keyword_evidence.cpp keywords.cpp length_fields.cpp matrix_product.cpp message_body.cpp
    message_ends_counter.cpp message_frame.cpp message_types.cpp name_chains.cpp network.cpp opaque_tail.cpp
    partition.cpp predictor.cpp prefixed_text.cpp record_lists.cpp scopes.cpp score_names.cpp status_codes.cpp
    stored_frame.cpp tagged_values.cpp text_records.cpp text_shape.cpp value_coverage.cpp wire_encodings.cpp xor_key.cpp
    checksum_ranking.cpp rare_checksums.cpp type_checksums.cpp format_fitting.cpp effort_limits.cpp
  LIBRARIES troupe_core_statistics troupe_core_parser troupe_xxhash Eigen3::Eigen troupe_core_encodings troupe_codecs)
troupe_own_units(ber_shape.cpp record_lists.cpp choices.cpp opaque_tail.cpp)

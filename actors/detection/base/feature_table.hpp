// The one table of features. It defines their enumerators, the columns of `troupe features`, the names
// in rules and models, and docs/reference/detection_features.md.
#pragma once

// clang-format off
// NOLINTNEXTLINE(cppcoreguidelines-macro-usage): an enumerator and its texts stand in one row
#define TROUPE_DETECTION_FEATURES(ROW) \
  ROW(volume, duration, "Seconds from the first packet to the last") \
  ROW(volume, sent_packets, "Packets of the source") \
  ROW(volume, received_packets, "Packets of the target") \
  ROW(volume, sent_bytes, "Bytes of the source, with IP headers") \
  ROW(volume, received_bytes, "Bytes of the target, with IP headers") \
  ROW(volume, sent_payload, "Payload bytes of the source") \
  ROW(volume, received_payload, "Payload bytes of the target") \
  ROW(volume, sent_packet_bytes, "Mean size of the source's packets") \
  ROW(volume, received_packet_bytes, "Mean size of the target's packets") \
  ROW(volume, packet_rate, "Packets a second in both directions") \
  ROW(volume, byte_rate, "Bytes a second in both directions") \
  ROW(volume, packet_ratio, "The source's fraction of the packets") \
  ROW(volume, byte_ratio, "The source's fraction of the bytes") \
  ROW(volume, payload_ratio, "Fraction of the bytes that is payload") \
  ROW(shape, sent_data_packets, "Packets of the source with payload") \
  ROW(shape, sent_first_size, "Bytes of the source's first payload") \
  ROW(shape, sent_size_min, "Minimum of the source's payload sizes") \
  ROW(shape, sent_size_max, "Maximum of the source's payload sizes") \
  ROW(shape, sent_size_mean, "Mean of the source's payload sizes") \
  ROW(shape, sent_size_deviation, "Deviation of the source's payload sizes") \
  ROW(shape, sent_gap_min, "Minimum of the seconds between the source's packets") \
  ROW(shape, sent_gap_max, "Maximum of the seconds between the source's packets") \
  ROW(shape, sent_gap_mean, "Mean of the seconds between the source's packets") \
  ROW(shape, sent_gap_deviation, "Deviation of the seconds between the source's packets") \
  ROW(shape, received_data_packets, "Packets of the target with payload") \
  ROW(shape, received_first_size, "Bytes of the target's first payload") \
  ROW(shape, received_size_min, "Minimum of the target's payload sizes") \
  ROW(shape, received_size_max, "Maximum of the target's payload sizes") \
  ROW(shape, received_size_mean, "Mean of the target's payload sizes") \
  ROW(shape, received_size_deviation, "Deviation of the target's payload sizes") \
  ROW(shape, received_gap_min, "Minimum of the seconds between the target's packets") \
  ROW(shape, received_gap_max, "Maximum of the seconds between the target's packets") \
  ROW(shape, received_gap_mean, "Mean of the seconds between the target's packets") \
  ROW(shape, received_gap_deviation, "Deviation of the seconds between the target's packets") \
  ROW(shape, response_seconds, "Seconds until the target's first packet") \
  ROW(shape, incomplete_datagrams, "Datagrams that lack fragments") \
  ROW(state, is_tcp, "1 for TCP") \
  ROW(state, is_udp, "1 for UDP") \
  ROW(state, is_icmp, "1 for ICMP") \
  ROW(state, is_continuation, "1 if an earlier record began the flow") \
  ROW(state, sent_syn, "1 if the source set SYN") \
  ROW(state, received_syn, "1 if the target set SYN") \
  ROW(state, sent_fin, "1 if the source set FIN") \
  ROW(state, received_fin, "1 if the target set FIN") \
  ROW(state, sent_rst, "1 if the source set RST") \
  ROW(state, received_rst, "1 if the target set RST") \
  ROW(state, sent_ack, "1 if the source set ACK") \
  ROW(state, received_ack, "1 if the target set ACK") \
  ROW(state, odd_flags, "1 if the source set flags that begin no TCP connection") \
  ROW(state, answered, "1 if the target sent a packet") \
  ROW(state, established, "1 if the TCP handshake was completed") \
  ROW(state, failed, "1 if the attempt was ignored or rejected") \
  ROW(state, is_idle, "1 if the flow led to no exchange of data") \
  ROW(content, is_web, "1 for HTTP, TLS and QUIC, or their ports") \
  ROW(content, is_one_way, "1 for a protocol that expects no response") \
  ROW(content, rejected_logins, "Logins that were rejected in plain text") \
  ROW(content, protocol_known, "1 if the protocol has a name") \
  ROW(content, protocol_confidence, "The classifier's confidence in the name") \
  ROW(content, is_login, "1 for SSH, Telnet, FTP, RDP, VNC, POP3 and IMAP") \
  ROW(content, is_housekeeping, "1 for time, name, discovery and polling protocols") \
  ROW(content, is_reflection, "1 for an unrequested response of a well-known service") \
  ROW(content, sent_entropy, "Bits a byte in the source's first payload") \
  ROW(content, received_entropy, "Bits a byte in the target's first payload") \
  ROW(content, sent_printable, "Fraction of text in the source's first payload") \
  ROW(content, received_printable, "Fraction of text in the target's first payload") \
  ROW(names, dns_name_bytes, "Length of the name in the question") \
  ROW(names, dns_labels, "Labels of the name") \
  ROW(names, dns_max_label, "Length of its longest label") \
  ROW(names, dns_entropy, "Bits a character in the name") \
  ROW(names, dns_digit_ratio, "Fraction of digits in the name") \
  ROW(names, dns_data_type, "1 for TXT, NULL, CNAME, MX, SRV, KEY or a private type") \
  ROW(names, dns_failed, "1 if the response reports an error") \
  ROW(names, dns_answers, "Answers in the response") \
  ROW(names, tls_name_bytes, "Length of the TLS server name") \
  ROW(names, tls_name_entropy, "Bits a character in the TLS server name") \
  ROW(domain, domain_questions, "Questions") \
  ROW(domain, domain_names, "Distinct names") \
  ROW(domain, domain_name_bytes, "Mean bytes in front of the domain in distinct names") \
  ROW(domain, domain_data_ratio, "Fraction of distinct names with `dns_data_type`") \
  ROW(domain, domain_failed_ratio, "Fraction of questions with `dns_failed`") \
  ROW(source, source_flows, "Flows in its minute") \
  ROW(source, source_packets, "Packets sent in its minute") \
  ROW(source, source_bytes, "Bytes sent in its minute") \
  ROW(source, source_failed_ratio, "Fraction of failed flows in its minute") \
  ROW(source, source_new_peers, "First contacts with a host in its minute") \
  ROW(source, source_usual_flows, "Flows in its earlier minutes, on average") \
  ROW(source, source_hour_flows, "Flows in its hour") \
  ROW(source, source_hour_new_peers, "First contacts with a host in its hour") \
  ROW(source, source_hour_failed_ratio, "Fraction of failed flows in its hour") \
  ROW(source, source_ports, "Ports tried on this target in an hour") \
  ROW(source, source_failed_ports, "Those of these ports that failed") \
  ROW(source, source_hosts, "Hosts tried on this port in an hour") \
  ROW(source, source_failed_hosts, "Those of these hosts that failed") \
  ROW(source, source_usual_failed_hosts, "Failed hosts on this port in earlier hours") \
  ROW(source, source_scattered_peers, "New hosts on new high ports in its hour, as in file sharing") \
  ROW(target, target_flows, "Flows in its 10 seconds") \
  ROW(target, target_packets, "Packets to it in its 10 seconds") \
  ROW(target, target_bytes, "Bytes to it in its 10 seconds") \
  ROW(target, target_sources, "Distinct sources in its 10 seconds") \
  ROW(target, target_idle_flows, "Flows in its 10 seconds that led to no exchange") \
  ROW(target, target_idle_sources, "Distinct sources of these flows") \
  ROW(target, target_idle_repeats, "Those of them that repeat an attempt or carry bulk") \
  ROW(target, target_idle_packets, "Packets of these flows, without those of scans") \
  ROW(target, target_idle_ratio, "Their fraction of all flows") \
  ROW(target, target_reflection_ratio, "Fraction of flows with `is_reflection`") \
  ROW(target, target_packet_bytes, "Mean size of the packets to it") \
  ROW(target, target_usual_flows, "Flows in its earlier windows, on average") \
  ROW(target, target_usual_idle_flows, "The same for flows without an exchange") \
  ROW(target, target_usual_idle_packets, "The same for their packets") \
  ROW(target, target_clients, "Hosts that have contacted it") \
  ROW(pair, pair_flows, "Flows so far") \
  ROW(pair, pair_failed_ratio, "Fraction of them that failed") \
  ROW(pair, pair_age, "Seconds since the first of them") \
  ROW(pair, pair_period, "Median of the seconds between the latest 16") \
  ROW(pair, pair_jitter, "Median deviation of these gaps, over the period") \
  ROW(pair, pair_size, "Median bytes that the source sent in the latest 16") \
  ROW(pair, pair_size_jitter, "Median deviation of these sizes, over their median") \
  ROW(pair, pair_steady_ratio, "Fraction of its flows with jitters of at most 0.35 in time and 0.1 in size") \
  ROW(pair, pair_sessions, "Short, small sessions with an exchange in an hour") \
  ROW(pair, pair_usual_sessions, "The same in earlier hours, on average") \
  ROW(pair, pair_rejected_logins, "Rejected logins in a row, within an hour") \
  ROW(past, source_usual_failed_ports, "Failed ports on this target in earlier hours, on average") \
  ROW(past, pair_usual_rejected_logins, "Most rejected logins in a row in earlier hours, on average") \
  ROW(past, domain_usual_names, "Distinct names below this domain in earlier hours, on average") \
  ROW(past, source_usual_steady_flows, "Most steady connections an hour to one rare target on this port, before the pair began") \
  ROW(past, source_calm_hours, "Active hours in a row without steady connections, before the pair began")
// clang-format on

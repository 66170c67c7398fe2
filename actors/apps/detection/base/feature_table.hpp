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
  ROW(past, source_calm_hours, "Active hours in a row without steady connections, before the pair began") \
  ROW(network, is_inbound, "1 for a flow from outside into the home network") \
  ROW(network, is_outbound, "1 for a flow from the home network to the outside") \
  ROW(network, is_inner, "1 for a flow within the home network") \
  ROW(network, source_is_resolver, "1 if the source has answered the DNS questions of three hosts") \
  ROW(network, source_is_mail_server, "1 if the source has spoken SMTP with three clients") \
  ROW(network, source_is_monitor, "1 if the source polls three inner hosts at steady intervals") \
  ROW(network, source_is_server, "1 if the source has served three clients") \
  ROW(network, target_is_resolver, "1 if the target has answered the DNS questions of three hosts") \
  ROW(network, target_is_mail_server, "1 if the target has spoken SMTP with three clients") \
  ROW(network, target_is_monitor, "1 if the target polls three inner hosts at steady intervals") \
  ROW(network, target_is_server, "1 if the target has served three clients") \
  ROW(network, is_sampled, "1 if the exporter saw only some of the packets") \
  ROW(network, is_denied, "1 if a firewall denied the flow") \
  ROW(network, is_retry, "1 if a client tries in vain, at a modest rate, a service that has served it") \
  ROW(network, is_probe_sample, "1 for a sampled packet that is no part of an exchange, such as a bare SYN") \
  ROW(network, target_retry_flows, "Flows with `is_retry` in the target's 10 seconds") \
  ROW(network, target_retry_sources, "Distinct sources of these retries") \
  ROW(network, target_retry_packets, "Packets of these retries") \
  ROW(network, target_probe_samples, "Samples with `is_probe_sample` in the target's 10 seconds, without those of scans") \
  ROW(network, target_probe_packets, "Packets that these samples stand for") \
  ROW(network, target_usual_probe_packets, "The same in its earlier windows, on average") \
  ROW(network, target_usual_packets, "Packets to the target in its earlier windows, on average") \
  ROW(network, source_bulk_hosts, "Hosts on this port with which the source moved 100 kB in an hour") \
  ROW(network, domain_lookups, "Distinct names that only put another address before a known zone, as for a block list") \
  ROW(behaviour, source_watched_hours, "Earlier hours in which the source was active, since detection started") \
  ROW(behaviour, source_open_hosts, "New hosts in an hour that accepted on this port, without an exchange") \
  ROW(behaviour, source_login_hosts, "New hosts in an hour with a short, small session of this login service") \
  ROW(behaviour, source_retried_hosts, "Those of them with a second such session") \
  ROW(behaviour, source_rejecting_hosts, "Those of them that rejected the first login in plain text") \
  ROW(behaviour, source_admin_hosts, "Rare inner hosts in an hour that it reached by SMB, RPC, WinRM, RDP or SSH for the first time") \
  ROW(behaviour, source_peak_admin_hosts, "The most of them in an earlier hour") \
  ROW(behaviour, source_upload_bytes, "Bytes uploaded to rare outer targets in an hour") \
  ROW(behaviour, source_peak_upload_bytes, "The most of them in an earlier hour") \
  ROW(behaviour, pair_directory_logins, "Sessions of Kerberos, LDAP or SMB in an hour") \
  ROW(behaviour, pair_denied_logins, "Logins among them that were rejected, or got no ticket") \
  ROW(behaviour, pair_stalled_flows, "Connections in 5 minutes that were held open without a response") \
  ROW(behaviour, pair_echo_bytes, "Payload of echo requests and replies in an hour, beyond that of a usual ping") \
  ROW(behaviour, pair_odd_echoes, "Echo replies in an hour that do not mirror their requests") \
  ROW(behaviour, connection_seconds, "Age of a long, quiet connection to an outer target") \
  ROW(behaviour, connection_polls, "Its small exchanges that are larger than a keep-alive") \
  ROW(behaviour, connection_steady_ratio, "Fraction of its records with packets of the same size as in the record before") \
  ROW(behaviour, client_domains, "Registered domains that the client asked for in an hour") \
  ROW(behaviour, client_encoded_domains, "Those of them whose first name looks like encoded data") \
  ROW(behaviour, client_missing_domains, "Those of them that do not exist") \
  ROW(behaviour, client_random_domains, "Those of the missing ones that cannot be pronounced")
// clang-format on

# The rules that apply unless a file of rules replaces or disables them: docs/guides/detection_rules.md.
version: 1
rules:
  - name: stealth_scan
    kind: scan
    summary: probes with TCP flags that begin no connection
    when:
      - odd_flags == 1
      - source_failed_ports >= 25

  - name: closed_ports
    kind: scan
    sure: false
    summary: many attempts on closed ports or absent hosts
    when:
      - failed == 1
      - source_failed_ratio >= 0.8
      - any: [source_failed_ports >= 100, source_failed_hosts >= 100]

  - name: reflected_responses
    kind: flood
    severity: high
    summary: responses of many servers to requests that the target never sent
    when:
      - is_reflection == 1
      - target_reflection_ratio >= 0.8
      - target_idle_sources >= 200

  - name: half_open_connections
    kind: flood
    severity: high
    sure: false
    summary: many handshakes that are never completed
    when:
      - any: [target_idle_sources >= 1000, target_idle_repeats >= 2000]
      - sent_syn == 1
      - established == 0
      - is_retry == 0

  - name: many_rejected_logins
    kind: brute_force
    summary: one service has rejected many logins of the source
    when: pair_rejected_logins >= 30

  - name: data_in_names
    kind: tunnel
    sure: false
    summary: many long names below one domain
    when:
      - domain_names >= 100
      - domain_name_bytes >= 50

  - name: jndi_lookup
    severity: high
    summary: a request contains a lookup for Log4j
    when: request matches (?i)(\$|%24)(\{|%7b)jndi(:|%3a)

  - name: shell_function_header
    severity: high
    summary: a header of HTTP defines a function for Bash
    when: request matches ^[A-Z]+ /.*\n[\w-]+:\s*\(\) \{

  - name: path_traversal
    summary: a request of HTTP climbs out of its folder
    when: request matches (?i)^[a-z]+ /\S*((\.|%2e){2}(/|\\|%2f|%5c)){3}

version: 1
lists:
  office: [10.1.0.0/16, "2001:db8::/32"]
disable: [path_traversal]
rules:
  - name: remote_login
    severity: high
    summary: a login from outside of the office
    when:
      - source not in $office
      - any:
          - protocol in ssh, telnet
          - target_port in 3389, 5900..5910
      - established == 1
  - name: firmware_write
    when: request contains_hex a5 5a 7f
  - name: lookups
    when: domain contains "bad" and protocol == udp or source in 10.0.0.1-10.0.0.9

# The settings of troupe.service. `troupe help configuration` lists all keys, and `systemctl reload troupe` applies changes.
http:
  token_file: /var/lib/troupe/token
# The log goes to the journal. With these lines it goes to a file, which logrotate rotates:
# log:
#   file: /var/log/troupe/troupe.log
store:
  file: /var/lib/troupe/store.sqlite

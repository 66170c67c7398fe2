# The controls that the points of `troupe assess` touch. This file is compiled into the program. Add your own in a file of
# the same form, with --controls or assessment.controls: docs/guides/assessment.md.
# `verified` says whether the number was compared with the text of the standard. The topics are in our words.
version: 1
controls:
  - {standard: IEC 62443-3-3, number: SR 1.5, topic: protection of authenticators, verified: false,
     checks: [cleartext_secret]}
  - {standard: IEC 62443-3-3, number: SR 3.1, topic: integrity of what is transmitted, verified: false,
     checks: [no_integrity, unkeyed_checksum, replay]}
  - {standard: IEC 62443-3-3, number: SR 3.8, topic: integrity of sessions, verified: false,
     checks: [replay, predictable_session]}
  - {standard: IEC 62443-3-3, number: SR 4.1, topic: confidentiality, verified: false,
     checks: [no_encryption, cleartext_secret, xor_mask, personal_data]}
  - {standard: IEC 62443-3-3, number: SR 4.3, topic: accepted cryptography, verified: false,
     checks: [xor_mask, obsolete_version]}
  - {standard: GDPR, number: Art. 32(1)(a), topic: encrypting personal data, verified: true,
     checks: [no_encryption, xor_mask, personal_data]}
  - {standard: GDPR, number: Art. 32(1)(b), topic: systems stay confidential and unaltered, verified: true,
     checks: [cleartext_secret, no_integrity, unkeyed_checksum, replay, predictable_session, obsolete_version]}
  - {standard: PCI DSS 4.0, number: 2.2.5, topic: insecure protocols, verified: false,
     checks: [no_encryption, obsolete_version]}
  - {standard: PCI DSS 4.0, number: 4.2.1, topic: card numbers on public networks, verified: false,
     checks: [no_encryption, xor_mask, obsolete_version, personal_data]}
  - {standard: PCI DSS 4.0, number: 6.2.4, topic: common attacks on software, verified: false,
     checks: [replay, predictable_session]}
  - {standard: PCI DSS 4.0, number: 8.3.2, topic: unreadable credentials, verified: false,
     checks: [cleartext_secret]}
  - {standard: SOC 2, number: CC6.1, topic: logical access, verified: false,
     checks: [cleartext_secret, replay, predictable_session]}
  - {standard: SOC 2, number: CC6.7, topic: data in transit, verified: false,
     checks: [no_encryption, xor_mask, no_integrity, unkeyed_checksum, obsolete_version, personal_data]}

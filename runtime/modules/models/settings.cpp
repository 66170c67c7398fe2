// The keys that the registry adds to the section `models`.

#include <troupe/models.hpp>
#include <troupe/settings.hpp>

std::vector<troupe::config_key> troupe::detail::models_keys() {
  using namespace keys;
  return keys_of_module(
      "models",
      {flag("models.require_signatures", &model_settings::require_signatures,
            "whether stored versions need a signature too; new ones do once a key is trusted")
           .reloadable(),
       text("models.trusted_keys", &model_settings::trusted_keys,
            "public keys of minisign (RW...); if there are any, those of `models trust` do not "
            "count")
           .reloadable(),
       text("models.revoked_keys", &model_settings::revoked_keys,
            "ids of keys that no longer count, besides those of `models revoke`")
           .reloadable(),
       size("models.max_bytes", &model_settings::max_bytes, kib, 512 * mib,
            "all files of one version in the registry; http.body_limit_bytes must be larger")
           .reloadable(),
       text("models.folder", &model_settings::folder,
            "for the data of served models beyond max_bytes; empty is store.file with .models "
            "added"),
       size("models.max_folder_bytes", &model_settings::max_folder_bytes, kib, mib * mib,
            "all files of one version in that folder")});
}

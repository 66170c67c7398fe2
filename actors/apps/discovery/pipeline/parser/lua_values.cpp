#include "actors/apps/discovery/pipeline/parser/lua_runtime.hpp"

namespace troupe::parser {

std::string_view lua_values() noexcept {
  return R"lua(
-- Checksums, scaled values and escapes. Wireshark has the library `bit` in every version of Lua.

local function xor(a, b) return bit.bxor(a, b) % 4294967296 end

local function unsigned(bytes, little)
  local value = 0
  for i = 1, #bytes do value = value * 256 + bytes:byte(little and -i or i) end
  return value
end

local function shifted(rule, value, right)
  if right then return xor(math.floor(value / 2), value % 2 * rule.polynomial) end
  local limit = 2 ^ rule.bits
  return xor(value * 2 % limit, value * 2 >= limit and rule.polynomial or 0)
end

local function reversed(value, bits)
  local result = 0
  for _ = 1, bits do result, value = result * 2 + value % 2, math.floor(value / 2) end
  return result
end

local function digest_of(rule, data)
  local value, key = rule.final_xor, rule.init
  for i = 1, #data do
    for index = 0, 7 do
      if math.floor(data:byte(i) / 2 ^ (rule.reflected and index or 7 - index)) % 2 == 1 then value = xor(value, key) end
      key = shifted(rule, key, not rule.reflected)
    end
  end
  return value
end

local function checksum_of(rule, data)
  if rule.algorithm == "digest" then return digest_of(rule, data) end
  if rule.algorithm == "backward digest" then return digest_of(rule, data:reverse()) end
  local algorithm, value, high = rule.algorithm, rule.init, 0
  local modulus = rule.modulus > 0 and rule.modulus or 2 ^ rule.bits
  local reverses = rule.reflected and algorithm ~= "crc"
  for i = 1, #data + rule.unsent_zeros do
    local byte = data:byte(i) or 0
    if reverses then byte = reversed(byte, 8) end
    if algorithm == "sum of nibbles" then byte = math.floor(byte / 16) + byte % 16 end
    if algorithm == "crc" then
      value = xor(value, rule.reflected and byte or byte * 2 ^ (rule.bits - 8))
      for _ = 1, 8 do value = shifted(rule, value, rule.reflected) end
    elseif algorithm == "xor" or algorithm == "shift" then
      value = xor(algorithm == "shift" and shifted(rule, value) or value, byte)
    elseif algorithm == "xor of nibbles" then
      value = xor(value, xor(math.floor(byte / 16), byte % 16))
    elseif algorithm == "internet" then
      value = value + (i % 2 == 1 and 256 or 1) * byte
      if value > 65535 then value = value - 65535 end
    else
      value = (value + byte) % modulus
      high = (high + value) % modulus
    end
  end
  if algorithm == "internet" then value = 65535 - value end
  if algorithm == "fletcher" or algorithm == "adler" then value = high * 2 ^ (rule.bits / 2) + value end
  if rule.crc_shift then value = math.floor(value / 2 ^ rule.crc_shift) % 256 end
  if rule.negated then value = -value % modulus end
  return xor(reverses and reversed(value % modulus, rule.bits) or value, rule.final_xor)
end

local function from_hex(text)
  if #text % 2 == 1 or text:find("%X") then return nil end
  return (text:gsub("..", function(pair) return string.char(tonumber(pair, 16)) end))
end

local function checksum_holds(rule, raw, at, size, little)
  local is_text = rule.written == "hex of every byte"
  local stored = raw:sub(at + 1, at + size)
  local blank = is_text and "0" or string.char(bit.band(stored:byte(1) or 0, 255 - rule.mask))
  local data = raw:sub(1, at) .. string.rep(blank, size) .. raw:sub(at + size + 1)
  data = data:sub(rule.from + 1, rule.ends_at_field and at or math.max(0, #raw - rule.skip_at_end))
  if is_text then data = from_hex(data) end
  if is_text or rule.written == "hex" then stored = from_hex(stored) end
  if not data or not stored then return false end
  local value = checksum_of(rule, data)
  if rule.written == "decimal digits" then value = tonumber(string.format("%d", value), 16) end
  if rule.written == "high bits" then value = value * 2 ^ (8 - rule.bits) end
  if rule.bits < 8 then return value == bit.band(stored:byte(1), rule.mask) end
  return value == unsigned(stored, little)
end

local function annotate(item, element, raw, at, size)
  local little = fields[element.id].little
  if element.sums and checksum_holds(element.sums, raw, at, size, little) then
    item:append_text(" [correct]")
  elseif element.sums then
    item:add_proto_expert_info(wrong_checksum)
  elseif element.factor then
    local value = unsigned(raw:sub(at + 1, at + size), little)
    if element.signed and value >= 256 ^ size / 2 then value = value - 256 ^ size end
    item:append_text(" = " .. (value * element.factor + element.bias))
  end
end

local function unescaped(tvb)
  if not format.escapes then return tvb end
  local raw, digits, i = tvb:raw(), {}, 1
  while i <= #raw do
    local replacement = i > 1 and i + 1 < #raw and raw:byte(i) == format.escapes.mark and format.escapes[raw:byte(i + 1)]
    digits[#digits + 1] = string.format("%02x", replacement or raw:byte(i))
    i = i + (replacement and 2 or 1)
  end
  return #digits == #raw and tvb or ByteArray.new(table.concat(digits)):tvb("Unescaped")
end
)lua";
}

}  // namespace troupe::parser

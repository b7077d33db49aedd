using System.Text.Json.Nodes;
using CsCheck;
using HaAgent.Configuration.Local;
using HaAgent.Configuration.Options;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Registration;

namespace HaAgent.Configuration.Tests.Options;

public class RestSecurityFuzzTests
{
    private static readonly Gen<string> HostileJson = Gen.OneOf(
        "null",
        "true",
        "0",
        "1e999",
        "\"\"",
        "\" \"",
        "\",\"",
        "\":\"",
        "\"a\\u0000b\"",
        "[]",
        "[null]",
        "[\"\"]",
        "[[\"db1\"]]",
        "{}",
        "{\"username\":\"a\"}",
        "{\"username\":\"\",\"password\":\"\"}",
        "\"a:b\"",
        "\"required\"",
        "{\"username\":\"a\",\"password\":{}}",
        "[\"10.0.0.0/99999999999\"]",
        "[\"::1/\"]",
        "[\"fe80::1%\"]"
    );

    private static readonly Gen<(string Key, string Json)> ValidSetting = Gen.OneOf(
        ("authentication", """{"username":"a","password":"b"}"""),
        ("auth", "\"a:b\""),
        ("allowlist", """["10.0.0.0/8","db1"]"""),
        ("allowlist_include_members", "true"),
        ("verify_client", "\"required\"")
    );

    private static readonly Gen<(string Key, string Json)> Setting = Gen.OneOf(
        ValidSetting,
        Gen.Select(ValidSetting, HostileJson, (setting, json) => (setting.Key, json)),
        Gen.String[Gen.Char["0129.:/[]af-"], 0, 18].Select(entry => ("allowlist", $"[\"{entry}\"]")),
        Gen.Select(ValidSetting, Gen.Int[0, 30], Gen.String[Gen.Char["aeilstA_- "], 0, 2], (setting, at, typo) =>
            (Misspell(setting.Key, at, typo), setting.Json)
        )
    );

    [Fact]
    public void NeverLeavesApiUnprotected_WhenSecuritySettingIsPresent() => Fuzz.Check(Setting.Array[1, 2], settings =>
        {
            var section = new JsonObject { ["listen"] = "0.0.0.0:8008" };
            foreach (var (key, json) in settings)
            {
                section[key] = JsonNode.Parse(json);
            }

            RestApiOptions options;
            try
            {
                var root = new JsonObject { ["restapi"] = section };
                _ = new UnknownKeyCheck(AgentSchema.Local, new(root, [])).Run([]);
                options = RestApiOptions.Read(root);
            }
            catch (ConfigurationException error)
            {
                Assert.StartsWith("restapi.", error.Message, StringComparison.Ordinal);
                return;
            }

            var allowsAnyAddress = options.Allowlist is [] && !options.AllowlistIncludeMembers;
            var isOpen = allowsAnyAddress && options.Authentication is null && options.Tls is null;
            var isSwitchedOff = section
                .Skip(1)
                .All(pair =>
                    pair.Key != "allowlist" && (pair.Value is null || ValueParsers.ParseBool(pair.Value) == false)
                );
            Assert.True(!isOpen || isSwitchedOff, section.ToJsonString());
        });

    /// <summary>
    /// Replaces one character of the key with up to two others. In a short key, the replacement has at most one
    /// character, because two edits would make the key unrecognizable.
    /// </summary>
    private static string Misspell(string key, int at, string typo)
    {
        var inserted = key.Length < 8 && typo.Length > 1 ? typo[..1] : typo;
        return key.Remove(at % key.Length, 1).Insert(at % key.Length, inserted);
    }
}

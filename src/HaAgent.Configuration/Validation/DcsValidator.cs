using System.Text.Json.Nodes;
using HaAgent.Configuration.Local;
using HaAgent.Model.Formats;

namespace HaAgent.Configuration.Validation;

/// <summary>The part of <c>--validate-config</c> that checks the DCS section.</summary>
internal static class DcsValidator
{
    private const int DefaultEtcdPort = 2379;
    private const int DefaultConsulPort = 8500;

    public static async Task ValidateAsync(ValidationContext validation)
    {
        var configured = DcsSections.Supported.Where(name => validation.Find(name) is not null).ToArray();
        if (configured.Length == 0 && !DcsSections.Known.Any(name => validation.Find(name) is not null))
        {
            foreach (var name in DcsSections.Supported)
            {
                validation.Report(name, node: null, "is not defined.");
            }
        }

        foreach (var name in configured)
        {
            if (validation.CheckMap(name) is { } section)
            {
                await (
                    name == DcsSections.Consul
                        ? CheckConsulAsync(validation, section)
                        : CheckEtcdAsync(validation, name, section)
                );
            }
        }
    }

    private static async Task CheckConsulAsync(ValidationContext validation, JsonObject section)
    {
        if (!DcsSections.IsConfigured(validation.Root, DcsSections.Consul))
        {
            if (DcsSections.Find(validation.Root) is null)
            {
                validation.Report("consul.host", node: null, "is not defined.");
                validation.Report("consul.url", node: null, "is not defined.");
            }

            return;
        }

        // This check has Patroni's wording. The other forms of the address are checked by a request to Consul.
        var hasOnlyHost = !PythonTruth.IsTruthy(section["url"]) && !PythonTruth.IsTruthy(section["port"]);
        if (hasOnlyHost && PythonTruth.IsTruthy(section["host"]))
        {
            await validation.CheckReachableAsync("consul.host", section["host"], DefaultConsulPort);
        }
    }

    private static async Task CheckEtcdAsync(ValidationContext validation, string name, JsonObject section)
    {
        if (!DcsSections.AddressKeys.Concat(DcsSections.SrvAliases).Any(section.ContainsKey))
        {
            foreach (var key in DcsSections.AddressKeys.Order(StringComparer.Ordinal))
            {
                validation.Report($"{name}.{key}", node: null, "is not defined.");
            }
        }

        validation.CheckInteger($"{name}.port", min: 1, max: 65535);
        var port = ValueParsers.ParseInteger(section["port"]) is { } number and > 0 and <= 65535
            ? (int)number
            : DefaultEtcdPort;
        if (section["host"] is { } host)
        {
            await validation.CheckReachableAsync($"{name}.host", host, port);
        }

        await CheckHostsAsync(validation, $"{name}.hosts", section["hosts"], port);
        validation.CheckStrings(
            name + ".",
            "srv",
            "srv_suffix",
            "protocol",
            "cacert",
            "cert",
            "key",
            "username",
            "version_prefix"
        );
        validation.CheckBoolean($"{name}.use_proxies");
    }

    private static async Task CheckHostsAsync(ValidationContext validation, string path, JsonNode? hosts, int port)
    {
        switch (hosts)
        {
            case null:
                break;
            case JsonObject:
                validation.Report(path, hosts, "is not a list");
                break;
            case JsonArray array:
                _ = validation.CheckList(path);
                for (var i = 0; i < array.Count; i++)
                {
                    await validation.CheckReachableAsync(FormattableString.Invariant($"{path}.{i}"), array[i], port);
                }

                break;
            default:
                foreach (var host in ValueParsers.ParseList(hosts))
                {
                    await validation.CheckReachableAsync(path, JsonValue.Create(host), port);
                }

                break;
        }
    }
}

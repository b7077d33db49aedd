using System.Text.Json.Nodes;
using CsCheck;
using HaAgent.Core.Settings;
using HaAgent.Ctl.Rest;
using HaAgent.Ctl.Settings;
using HaAgent.Ctl.Tests.Doubles;

namespace HaAgent.Ctl.Tests;

public sealed class CtlConfigurationFuzzTests : IDisposable
{
    private const string Valid = """{"scope": "demo", "etcd3": {"host": "127.0.0.1:1"}}""";

    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void AnyFileAndUrlGiveClients_OrAnErrorWithoutSecrets()
    {
        var address = HostileYaml.Address.Select(yaml => "etcd3://" + yaml.Trim('\''));
        var url = Gen.Frequency((3, Gen.Const("")), (1, address));
        Fuzz.Check(Gen.Select(HostileYaml.ClientChanges, url), input =>
        {
            var file = _folder.Write("ctl.yml", HostileYaml.Render(JsonNode.Parse(Valid)!.AsObject(), input.Item1));
            try
            {
                CreateClients(new GlobalOptions(file, input.Item2, Insecure: false));
            }
            catch (ConfigurationException error)
            {
                Assert.DoesNotContain(HostileYaml.Secret, error.Message, Ordinal);
            }
        });
    }

    private static void CreateClients(GlobalOptions options)
    {
        var sources = new ConfiguredSources(new Dictionary<string, string>(), TimeProvider.System);
        var settings = sources.LoadSettings(options, new CtlLog(TextWriter.Null, TimeProvider.System, _ => null));
        sources.Open(settings, settings.Scope ?? "demo").DisposeAsync().AsTask().GetAwaiter().GetResult();
        using var api = new MemberApi(settings.ReadTls(), TimeProvider.System);
        _ = settings.ReadCredentials()?.ToHeader();
    }
}

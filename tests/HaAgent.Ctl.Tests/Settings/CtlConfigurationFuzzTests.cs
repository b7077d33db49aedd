using System.Text.Json.Nodes;
using CsCheck;
using HaAgent.Ctl.Interaction;
using HaAgent.Ctl.Rest;
using HaAgent.Ctl.Settings;
using HaAgent.Ctl.Tests.Doubles;
using HaAgent.Model.Settings;

namespace HaAgent.Ctl.Tests.Settings;

public sealed class CtlConfigurationFuzzTests : IDisposable
{
    private const string ValidConfiguration = """{"scope": "demo", "etcd3": {"host": "127.0.0.1:1"}}""";

    private readonly CtlTestDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Fact]
    public void CreatesClientsOrFailsWithoutLeakingSecrets()
    {
        var address = HostileYaml.Address.Select(yaml => "etcd3://" + yaml.Trim('\''));
        var url = Gen.Frequency((3, Gen.Const("")), (1, address));
        Fuzz.Check(Gen.Select(HostileYaml.ClientChanges, url), input =>
        {
            var file = _directory.Write(
                "ctl.yml",
                HostileYaml.Render(JsonNode.Parse(ValidConfiguration)!.AsObject(), input.Item1)
            );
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
        sources
            .OpenDcs(settings, settings.Scope ?? "demo", CancellationToken.None)
            .DisposeAsync()
            .AsTask()
            .GetAwaiter()
            .GetResult();
        using var api = new CtlMemberClient(settings.ReadTls(), TimeProvider.System, CancellationToken.None);
        _ = settings.ReadCredentials()?.ToHeader();
    }
}

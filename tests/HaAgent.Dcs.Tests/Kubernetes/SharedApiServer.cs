using HaAgent.Testing;
using HaAgent.Testing.Etcd;
using HaAgent.Testing.Processes;

namespace HaAgent.Dcs.Tests.Kubernetes;

/// <summary>
/// An API server on the loopback address, without nodes. The token <c>admin</c>, which is in
/// <see cref="KubeConfig"/>, has all permissions, and the token <c>guest</c> has none.
/// </summary>
[CollectionDefinition(nameof(SharedApiServer))]
public sealed class SharedApiServer : IAsyncLifetime, ICollectionFixture<SharedApiServer>
{
    private const string Script = """
        openssl req -x509 -newkey rsa:2048 -nodes -keyout key -out crt -subj /CN=api -addext subjectAltName=IP:127.0.0.1
        printf '%s\n' admin,admin,1,system:masters guest,guest,2 >tokens
        cat >kubeconfig <<END
        current-context: test
        contexts: [{name: test, context: {cluster: test, user: admin}}]
        clusters: [{name: test, cluster: {server: "https://127.0.0.1:$1", certificate-authority-data: $(base64 -w0 crt)}}]
        users: [{name: admin, user: {token: admin}}]
        END
        exec kube-apiserver --etcd-servers="http://$0" --bind-address=127.0.0.1 --advertise-address=127.0.0.1 \
          --secure-port="$1" --tls-cert-file=crt --tls-private-key-file=key --endpoint-reconciler-type=none \
          --token-auth-file=tokens --authorization-mode=RBAC --disable-admission-plugins=ServiceAccount \
          --service-account-key-file=key --service-account-signing-key-file=key --service-account-issuer=test
        """;

    private readonly TempDirectory _directory = TempDirectory.Create("apiserver");
    private EtcdServers? _etcd;
    private ChildProcess? _server;

    public string KubeConfig => _directory.GetFilePath("kubeconfig");

    public async ValueTask InitializeAsync()
    {
        _etcd = await EtcdServers.StartAsync();
        _server = ChildProcess.Start(
            new("bash", ["-ec", Script, _etcd.Hosts, $"{Ports.Lease()}"])
            {
                LogFile = _directory.GetFilePath("log"),
                WorkingDirectory = _directory.Path,
                Unprivileged = false,
            }
        );
        const string Wait = "until kubectl --kubeconfig $0 get --raw /readyz; do kill -0 $1; sleep 1; done";
        var result = await CommandRunner.RunAsync(
            "bash",
            ["-ec", Wait, KubeConfig, $"{_server.Pid}"],
            TimeSpan.FromMinutes(3)
        );
        Assert.True(result.ExitCode == 0, $"Run \"./build.sh test-kubernetes\".\n{_server.ReadOutputTail()}");
    }

    public async ValueTask DisposeAsync()
    {
        await (_server?.DisposeAsync() ?? default);
        await (_etcd?.DisposeAsync() ?? default);
        _directory.Dispose();
    }
}

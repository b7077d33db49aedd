using Authpb;
using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;

namespace HaAgent.HostSetup.Etcd;

/// <summary>etcd's users. None has a password: the common name of a certificate selects the user.</summary>
internal sealed class EtcdAccounts(EtcdAdmin etcd, string cluster)
{
    private const string Root = "root";

    /// <summary>The prefix of the agents' keys.</summary>
    public static string GetPrefix(string cluster) => $"/service/{cluster}/";

    /// <summary>The role of the agents, which may access only their keys.</summary>
    public string AgentRole => $"haagent-{cluster}";

    public async Task CreateRolesAsync()
    {
        var permission = new Permission
        {
            PermType = Permission.Types.Type.Readwrite,
            Key = ByteString.CopyFromUtf8(GetPrefix(cluster)),
            RangeEnd = EtcdAdmin.GetRangeEnd(GetPrefix(cluster)),
        };
        await CallAsync((auth, options) => auth.RoleAddAsync(new() { Name = AgentRole }, options));
        await CallAsync(
            (auth, options) => auth.RoleGrantPermissionAsync(new() { Name = AgentRole, Perm = permission }, options)
        );
        await CallAsync((auth, options) => auth.RoleAddAsync(new() { Name = Root }, options));
        await AddAsync(Root, Root);
    }

    /// <summary>Turns authentication on. The roles must exist.</summary>
    public Task EnableAsync() => CallAsync((auth, options) => auth.AuthEnableAsync(new(), options));

    public Task AddAgentAsync(string user) => AddAsync(user, AgentRole);

    public Task DeleteAsync(string user) =>
        CallAsync((auth, options) => auth.UserDeleteAsync(new() { Name = user }, options), "name not found");

    private async Task AddAsync(string user, string role)
    {
        await CallAsync(
            (auth, options) =>
                auth.UserAddAsync(
                    new()
                    {
                        Name = user,
                        Options = new() { NoPassword = true },
                    },
                    options
                )
        );
        await CallAsync((auth, options) => auth.UserGrantRoleAsync(new() { User = user, Role = role }, options));
    }

    private Task<T?> CallAsync<T>(
        Func<Auth.AuthClient, CallOptions, AsyncUnaryCall<T>> call,
        string harmless = "already exists"
    )
        where T : class => etcd.CallAsync((invoker, options) => call(new(invoker), options).ResponseAsync, harmless);
}

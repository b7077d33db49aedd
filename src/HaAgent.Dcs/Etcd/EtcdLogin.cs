using Etcdserverpb;
using Grpc.Core;
using HaAgent.Core.Settings;
using HaAgent.Dcs.Grpc;
using Microsoft.Extensions.Logging;

namespace HaAgent.Dcs.Etcd;

/// <summary>A user of etcd.</summary>
internal sealed record EtcdUser(string Name, string Password)
{
    /// <summary>Without the password, because records are written to logs.</summary>
    public override string ToString() => Name;
}

/// <summary>What a login asks of etcd.</summary>
/// <param name="Authenticate">Sends user and password.</param>
/// <param name="MayLead">Whether the user of this token may read the cluster's keys and write the leader key. It changes nothing.</param>
internal readonly record struct LoginCalls(
    Func<AuthenticateRequest, Task<GrpcReply<AuthenticateResponse>>> Authenticate,
    Func<string, Task<GrpcStatus>> MayLead
);

/// <summary>Our user at etcd, and the token that etcd gave for it. Safe for concurrent use.</summary>
/// <remarks>
/// A token becomes invalid when the user's password changes, after some minutes without use, and when its member restarts. The call that finds
/// this out gets a new token within its own time.
/// </remarks>
internal sealed class EtcdLogin(EtcdUser? user, string sectionName, EtcdNotices notices, ILogger log)
{
    private volatile EtcdUser? _user = user;
    private volatile EtcdUser? _offered;
    private volatile string? _token;
    private volatile ConfigurationException? _refused;

    /// <summary>For the next call; null: none.</summary>
    public string? Token => _token;

    public bool HasUser => (_offered ?? _user) is not null;

    /// <summary>
    /// The reason, if etcd's last answer was a definite refusal: user or password are wrong, or etcd wants a user and got none. Null after any
    /// other answer.
    /// </summary>
    public ConfigurationException? Refused => _refused;

    /// <summary>A call was answered, so etcd accepts our user.</summary>
    public void NoteAnswer() => _refused = null;

    /// <summary>The next call is made without a token, and logs in if etcd requires it.</summary>
    public void ForgetToken() => _token = null;

    /// <summary>User and password of a reloaded configuration. They are used as soon as etcd accepts them. Until then the old ones are.</summary>
    /// <remarks>
    /// So the password may be changed first in the file or first in etcd, and a mistyped one does not cost the lease. Nor does a new user who
    /// does not have his role yet.
    /// </remarks>
    /// <returns>False: they are those in use.</returns>
    public bool Offer(EtcdUser? reloaded)
    {
        _offered = reloaded == _user ? null : reloaded;
        return _offered is not null;
    }

    /// <summary>Asks etcd at once whether it accepts the new user and password. Those in use do not change.</summary>
    /// <returns>What etcd said; null: there are no new ones.</returns>
    public async Task<GrpcStatus?> TryOfferedAsync(LoginCalls etcd)
    {
        if (_offered is not { } offered)
        {
            return null;
        }

        var reply = await etcd.Authenticate(new() { Name = offered.Name, Password = offered.Password });
        if (reply.Message is not { } accepted)
        {
            if (IsRefusal(reply.Status) && _user is not null)
            {
                DcsLog.UserNotTaken(log, offered.Name);
            }

            return reply.Status;
        }

        // A role belongs to the user's name, so a new password needs no check.
        if (
            _user is { } known
            && known.Name != offered.Name
            && await etcd.MayLead(accepted.Token) is { IsOk: false } denied
        )
        {
            DcsLog.UserMayNotLead(log, offered.Name, denied.ToString());
            return denied;
        }

        (_user, _token, _offered, _refused) = (offered, accepted.Token, null, null);
        DcsLog.UserTaken(log, offered.Name);
        return reply.Status;
    }

    /// <summary>Exchanges user and password for a token.</summary>
    /// <remarks>The old token stays until there is a new one, because another call may just have got it.</remarks>
    public async Task<GrpcStatus> AuthenticateAsync(LoginCalls etcd)
    {
        var tried = await TryOfferedAsync(etcd);
        if (_user is not { } user || tried is { } status && (status.IsOk || status.Origin != GrpcOrigin.Server))
        {
            var outcome = tried ?? throw new InvalidOperationException("There is no user to log in.");
            NoteRefusal(outcome);
            return outcome;
        }

        var reply = await etcd.Authenticate(new() { Name = user.Name, Password = user.Password });
        _token = reply.Message?.Token ?? _token;
        if (reply.Status is { Origin: GrpcOrigin.Server, Code: StatusCode.FailedPrecondition })
        {
            // Authentication is not enabled, as in a wiped etcd. Such an etcd may reject any request that has a token.
            ForgetToken();
        }

        NoteRefusal(reply.Status);
        return reply.Status;
    }

    /// <summary>
    /// "authentication failed" and "user name is empty" have the same code. In the answer to a login, or to a request without a user, it can
    /// only mean that.
    /// </summary>
    private static bool IsRefusal(GrpcStatus status) =>
        status is { Origin: GrpcOrigin.Server, Code: StatusCode.InvalidArgument };

    /// <summary>Remembers a definite refusal, and logs it once.</summary>
    public void NoteRefusal(GrpcStatus status)
    {
        if (!IsRefusal(status))
        {
            _refused = status.IsOk ? null : _refused;
            return;
        }

        var (name, password) = ($"{sectionName}.username", $"{sectionName}.password");
        var refused = (_offered ?? _user) is { } known
            ? new ConfigurationException(
                name,
                known.Name,
                $"etcd does not let this user in with the password of {password}: {status}. Correct the two, or give etcd this user."
            )
            : new ConfigurationException(
                name,
                null,
                $"is not set, but etcd wants a user and a password: {status}. Set {name} and {password}."
            );
        _refused = refused;
        notices.Add(refused.Message);
    }
}

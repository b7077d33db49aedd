using HaAgent.Model.Settings.Dynamic;

namespace HaAgent.Dcs.Consul.Options;

/// <summary>A Consul ACL token.</summary>
/// <param name="Secret">The value of the <c>X-Consul-Token</c> header: printable ASCII without spaces.</param>
internal sealed record ConsulToken(string Secret)
{
    /// <summary>Returns a mask, so that the token cannot appear in a log.</summary>
    public override string ToString() => SecretMask.Text;
}

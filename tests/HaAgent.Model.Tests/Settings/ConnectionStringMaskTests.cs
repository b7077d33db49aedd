using HaAgent.Model.Formats;

namespace HaAgent.Model.Tests.Settings;

public class ConnectionStringMaskTests
{
    [Theory]
    [InlineData("user=r passfile=/p host=a", "user=r passfile=/p host=a")]
    [InlineData("password=x host=a", "password=<masked> host=a")]
    [InlineData(@"password = 'x \' y' sslpassword=x\ y host=a", "password = <masked> sslpassword=<masked> host=a")]
    [InlineData("postgres://r:x@a/db?password=x", "postgres://<masked>@a/db?password=<masked>")]
    public void MasksOnlyPasswords(string text, string expected) =>
        Assert.Equal(expected, CredentialMask.MaskConnectionString(text));
}

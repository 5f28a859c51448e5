"""Election of the primary among instances with separate stores."""

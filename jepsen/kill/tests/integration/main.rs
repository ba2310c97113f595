//! Tests of the program `seawall-kill`.

mod released;
